/* server/process/mhd.h: Includes libmicrohttpd, and declares what its older versions
 * lack. */
#ifndef SERVER_PROCESS_MHD_H
#define SERVER_PROCESS_MHD_H
#include <microhttpd.h>

/* Before 0.9.71, functions and callbacks return MHD_YES or MHD_NO as an int. An enum with
 * a negative member is compatible with int. */
#if MHD_VERSION < 0x00097002
enum MHD_Result { MHD_RESULT_IS_INT = -1 };
#endif

#endif
