/* replica/warden/process.h: the program etcd: where it is, which version it has, and its process. */
#ifndef REPLICA_WARDEN_PROCESS_H
#define REPLICA_WARDEN_PROCESS_H
#include <limits.h>
#include <sys/stat.h>

#include "replica/membership/roster.h"

enum { PROGRAM_SAYS_SIZE = 240 };

/* Zero-initialised. */
struct program {
    char path[PATH_MAX]; /* "": it is not installed */
    struct stat file;
    unsigned found; /* grows when the file is another one */
    uint16_t
        version; /* 304 for 3.4.23; 0: it did not tell, and `says` has what it said */
    char says[PROGRAM_SAYS_SIZE];
};

/* Look for it in PATH. If it is another file than before, ask it for its version. */
void program_find(struct program *program);

struct program_start {
    const char *state_dir; /* absolute */
    const char
        *bound; /* the address of this machine at which it listens, or all of them */
    const struct roster_node *self;
    uint64_t era;
    bool founds;
    const char *members; /* "NAME=URL,NAME=URL", its own included */
};

/* Returns false if it could not run now, and says why. */
bool program_may_start(const struct program_start *start, char says[PROGRAM_SAYS_SIZE]);
/* It ends with this process, writes what it says into ETCD_LOG, and where the kernel has Landlock it can open no other file of the
 * state directory than those in ETCD_FOLDER. Returns its process id, or -1 if the fork fails, which is logged. */
pid_t program_start(const struct program *program, const struct program_start *start);
/* End it, and wait for that. */
void program_end(pid_t pid);
/* The line of its log that most likely says why it ended. */
void program_last_words(char says[PROGRAM_SAYS_SIZE]);
/* Empty the log if it has become large. */
void program_bound_log(void);

#endif
