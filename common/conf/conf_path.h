/* common/conf/conf_path.h: Selects the configuration file. Every program uses the same
 * order: its option -c, then the environment variable TALLY_CONF, then CONF_DEFAULT_PATH. */
#ifndef COMMON_CONF_CONF_PATH_H
#define COMMON_CONF_CONF_PATH_H

/* Returns the file that the user chose: `option`, the value of -c, unless it is NULL, or
 * else the value of TALLY_CONF. Returns NULL if that is unset or empty. */
const char *conf_path_chosen(const char *option);
/* Like conf_path_chosen(), but returns CONF_DEFAULT_PATH instead of NULL. */
const char *conf_path_or_default(const char *option);

#endif
