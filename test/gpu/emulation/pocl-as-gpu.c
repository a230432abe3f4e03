/* Preloaded library that presents PoCL's CPU device as an AMD GPU. rust-gpu-tools accepts only GPUs of AMD and NVIDIA. */
#define _GNU_SOURCE
#include <dlfcn.h>

#include "control.h"

enum { TYPE_CPU = 2, VENDOR_ID = 0x1001, COMPUTE_UNITS = 0x1002, AMD = 0x1002 };

#define REAL(name) ((__typeof__(&name))dlsym(RTLD_NEXT, #name))

int clGetDeviceIDs(void *platform, unsigned long type, unsigned room, void *devices, unsigned *count) {
	(void)type;
	return REAL(clGetDeviceIDs)(platform, TYPE_CPU, room, devices, count);
}

int clGetDeviceInfo(void *device, unsigned name, size_t room, unsigned *value, size_t *size) {
	int status = REAL(clGetDeviceInfo)(device, name, room, value, size);
	if (value != NULL && name == VENDOR_ID) *value = AMD;
	/* The MSM's window size depends on this number, so it must not vary with the machine. */
	if (value != NULL && name == COMPUTE_UNITS) *value = 2;
	return status;
}

int clEnqueueNDRangeKernel(void *queue, void *kernel, unsigned dimensions, void *offset, void *global, void *local, unsigned waits,
		void *wait_list, void *event) {
	on_launch("opencl");
	return REAL(clEnqueueNDRangeKernel)(queue, kernel, dimensions, offset, global, local, waits, wait_list, event);
}
