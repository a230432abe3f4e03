/*
 * Emulates NVIDIA's driver with EMULATED_GPUS devices (default 0). A module is the path of a shared library that ./nvcc compiled from
 * bellperson's kernel source. Device memory is host memory. These control files cause faults:
 *
 *   mismatch      the library does not match the kernel module; processes that already run are not affected
 *   hang          cuInit does not return (`hold` does the same to a kernel)
 *   fail-memory   another process has left room for a context, but for no buffer
 *   fail-context  it has left no room at all
 *   fail-load     the module has no code for this card
 *   fail-launch   a kernel raises an exception
 *   lost          the card has fallen off the bus
 *
 * These hold a number that describes the card:
 *
 *   memory-mib    its memory
 *   capability    its major compute capability
 *   driver        the newest CUDA version that its driver supports, such as 12040 for 12.4
 *
 * The codes are those of CUresult in cuda.h. NVIDIA documents none for a lost card; its users report 999.
 */
#include <dlfcn.h>

#include "control.h"

enum {
	SUCCESS = 0,
	OUT_OF_MEMORY = 2,
	INSUFFICIENT_DRIVER = 35,
	NO_DEVICE = 100,
	NO_BINARY_FOR_GPU = 209,
	NOT_FOUND = 500,
	ILLEGAL_ADDRESS = 700,
	LAUNCH_FAILED = 719,
	SYSTEM_DRIVER_MISMATCH = 803,
	UNKNOWN = 999,
};

typedef int Result;

/* After such an error, all further work of the process returns it, even a call that frees memory. */
static _Atomic Result sticky;

static Result status(void) {
	if (is_set("lost")) sticky = UNKNOWN;
	return sticky;
}

/* The runtime in cudart/ shares that error through these two functions. */
Result emulated_status(void) {
	return status();
}

void emulated_kernel_fault(Result code) {
	sticky = code;
}

Result cuDriverGetVersion(int *version) {
	*version = setting("driver", 13000);
	return SUCCESS;
}

static int gpus(void) {
	const char *count = getenv("EMULATED_GPUS");
	return count == NULL ? 0 : atoi(count);
}

Result cuInit(unsigned flags) {
	(void)flags;
	while (is_set("hang")) usleep(10000);
	if (is_set("mismatch")) sticky = SYSTEM_DRIVER_MISMATCH;
	return gpus() > 0 ? status() : NO_DEVICE;
}

Result cuDeviceGetCount(int *count) {
	*count = gpus();
	return SUCCESS;
}

Result cuDeviceGet(int *device, int ordinal) {
	*device = ordinal;
	return SUCCESS;
}

Result cuDeviceGetName(char *name, int len, int device) {
	(void)device;
	strncpy(name, "emulated GPU", (size_t)len);
	return SUCCESS;
}

Result cuDeviceGetUuid(unsigned char *uuid, int device) {
	memset(uuid, device + 1, 16);
	return SUCCESS;
}

Result cuDeviceTotalMem_v2(size_t *bytes, int device) {
	(void)device;
	*bytes = (size_t)setting("memory-mib", 8192) << 20;
	return SUCCESS;
}

/* 16: multiprocessors, 33 and 34: place on the bus, 75 and 76: compute capability. */
Result cuDeviceGetAttribute(int *value, int attribute, int device) {
	switch (attribute) {
	case 16: *value = 1; return SUCCESS;
	case 33: *value = 1 + device; return SUCCESS;
	case 34: *value = 0; return SUCCESS;
	case 75: *value = compute_capability(); return SUCCESS;
	case 76: *value = 0; return SUCCESS;
	default: return UNKNOWN;
	}
}

static char handle;
static void (*set_thread)(unsigned);

Result cuCtxCreate_v2(void **context, unsigned flags, int device) {
	(void)flags, (void)device;
	*context = &handle;
	return is_set("fail-context") ? OUT_OF_MEMORY : status();
}

Result cuCtxSetCurrent(void) {
	return SUCCESS;
}

Result cuCtxPopCurrent_v2(void **context) {
	*context = &handle;
	return SUCCESS;
}

Result cuModuleLoadData(void **module, const void *image) {
	if (status() != SUCCESS) return sticky;
	*module = is_set("fail-load") ? NULL : dlopen(image, RTLD_NOW);
	return *module == NULL ? NO_BINARY_FOR_GPU : SUCCESS;
}

Result cuModuleGetFunction(void **function, void *module, const char *name) {
	*function = dlsym(module, name);
	*(void **)&set_thread = dlsym(module, "set_thread");
	return *function == NULL ? NOT_FOUND : SUCCESS;
}

typedef void Fft(void *, void *, void *, void *, void *, unsigned, unsigned, unsigned, unsigned);
typedef void Msm(void *, void *, void *, void *, unsigned, unsigned, unsigned, unsigned);
#define BUFFER(index) (*(void **)args[index])
#define NUMBER(index) (*(unsigned *)args[index])

/* Only the FFT uses shared memory. Each of its blocks runs as one thread, which needs no barrier. */
Result cuLaunchKernel(void *kernel, unsigned blocks, unsigned blocks_y, unsigned blocks_z, unsigned threads, unsigned threads_y,
		unsigned threads_z, unsigned shared_bytes, void *stream, void **args) {
	(void)blocks_y, (void)blocks_z, (void)threads_y, (void)threads_z, (void)stream;
	if (status() != SUCCESS) return sticky;
	on_launch("cuda");
	/* A launch is asynchronous, so the next call reports its failure. */
	if (is_set("fail-launch")) sticky = LAUNCH_FAILED;
#pragma omp parallel for schedule(dynamic)
	for (unsigned id = 0; id < (shared_bytes > 0 ? blocks : blocks * threads); id++) {
		long shared[shared_bytes / sizeof(long) + 1];
		set_thread(id);
		if (shared_bytes > 0) ((Fft *)kernel)(BUFFER(0), BUFFER(1), BUFFER(2), BUFFER(3), shared, NUMBER(5), NUMBER(6), NUMBER(7), NUMBER(8));
		else ((Msm *)kernel)(BUFFER(0), BUFFER(1), BUFFER(2), BUFFER(3), NUMBER(4), NUMBER(5), NUMBER(6), NUMBER(7));
	}
	return SUCCESS;
}

Result cuStreamCreateWithPriority(void **stream, unsigned flags, int priority) {
	(void)flags, (void)priority;
	*stream = &handle;
	return SUCCESS;
}

Result cuMemAlloc_v2(void **pointer, size_t bytes) {
	if (status() != SUCCESS) return sticky;
	*pointer = is_set("fail-memory") ? NULL : calloc(bytes, 1);
	return *pointer == NULL ? OUT_OF_MEMORY : SUCCESS;
}

Result cuMemFree_v2(void *pointer) {
	free(pointer);
	return status();
}

Result cuMemcpyHtoDAsync_v2(void *to, const void *from, size_t bytes) {
	memcpy(to, from, bytes);
	return status();
}

Result cuMemcpyDtoHAsync_v2(void *to, const void *from, size_t bytes) {
	return cuMemcpyHtoDAsync_v2(to, from, bytes);
}

Result cuGetErrorString(int error, const char **text) {
	switch (error) {
	case OUT_OF_MEMORY: *text = "out of memory"; break;
	case NO_DEVICE: *text = "no CUDA-capable device is detected"; break;
	case NO_BINARY_FOR_GPU: *text = "no kernel image is available for execution on the device"; break;
	case LAUNCH_FAILED: *text = "unspecified launch failure"; break;
	case SYSTEM_DRIVER_MISMATCH: *text = "system has unsupported display driver / cuda driver combination"; break;
	case INSUFFICIENT_DRIVER: *text = "CUDA driver version is insufficient for CUDA runtime version"; break;
	case ILLEGAL_ADDRESS: *text = "an illegal memory access was encountered"; break;
	case UNKNOWN: *text = "unknown error"; break;
	default: *text = "see the emulator's file `faults`";
	}
	return SUCCESS;
}

/* Called on the way, with nothing to do. */
#define DOES_NOTHING(name) Result name(void) { return status(); }
DOES_NOTHING(cuCtxDestroy_v2)
DOES_NOTHING(cuModuleUnload)
DOES_NOTHING(cuStreamDestroy_v2)
DOES_NOTHING(cuStreamSynchronize)

/* Linked but never called. */
Result cuModuleLoad(void) { return UNKNOWN; }
