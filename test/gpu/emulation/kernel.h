/* Lets a C compiler build the portable branch of bellperson's kernels, with one thread per block. */
#include <stdbool.h>

typedef unsigned char uchar;
typedef unsigned short ushort;
typedef unsigned int uint;
typedef unsigned long ulong;

static __thread uint thread;
void set_thread(uint id) { thread = id; }

#define __global
#define __kernel
#define __local
#define __constant static const
#define get_global_id(dimension) thread
#define get_group_id(dimension) thread
#define get_local_id(dimension) 0
#define get_local_size(dimension) 1
#define barrier(fence)
#define min(a, b) ((a) < (b) ? (a) : (b))
#define mad_hi(a, b, c) ((ulong)((unsigned __int128)(a) * (b) >> 64) + (c))
