// Replaces NVIDIA's runtime library, and runs the PTX that nvcc has put into the worker in an interpreter.
//
// Each call ends its work before it returns. So streams and events have nothing to do, and races between streams cannot show.
// The reason for each error is added to the control file `faults`.
#include <cuda_runtime_api.h>
#include <fatbinary_section.h>

#include <mutex>
#include <utility>

#include "../control.h"
#include "card.h"

namespace {

// Never destroyed, because sppark's static objects still call the runtime while the process exits.
Card& card = *new Card;
std::mutex card_mutex;
// Its address stands for every stream, event and module.
void* handle;

thread_local cudaError_t last_error;
// The values between <<< and >>>, on their way to a kernel's stub.
thread_local struct {
	dim3 grid;
	dim3 block;
	size_t shared_bytes;
	void* stream;
} configuration;

template <class Work> cudaError_t call(Work work) {
	const std::lock_guard lock(card_mutex);
	if (emulated_status() != cudaSuccess) return emulated_status();
	try {
		work();
		return cudaSuccess;
	} catch (const Fault& fault) {
		add_line("faults", fault.detail.c_str());
		last_error = fault.code;
		return fault.code;
	}
}

} // namespace

extern "C" {

// nvcc generates the calls of the functions that start with "__".

void** __cudaRegisterFatBinary(const __fatBinC_Wrapper_t* wrapper) {
	card.register_code(wrapper->data);
	return &handle;
}

void __cudaRegisterFunction(void**, const void* stub, char*, const char* name) {
	card.register_kernel(stub, name);
}

void __cudaRegisterVar() {}
void __cudaRegisterFatBinaryEnd() {}
void __cudaUnregisterFatBinary() {}

unsigned __cudaPushCallConfiguration(dim3 grid, dim3 block, size_t shared_bytes, void* stream) {
	configuration = {grid, block, shared_bytes, stream};
	return 0;
}

cudaError_t __cudaPopCallConfiguration(dim3* grid, dim3* block, size_t* shared_bytes, void** stream) {
	*grid = configuration.grid;
	*block = configuration.block;
	*shared_bytes = configuration.shared_bytes;
	*stream = configuration.stream;
	return cudaSuccess;
}

cudaError_t cudaLaunchKernel(const void* stub, dim3 grid, dim3 block, void** arguments, size_t shared_bytes, cudaStream_t) {
	return call([&] { card.launch({card.kernel(stub), grid, block, arguments, shared_bytes, false}); });
}

cudaError_t cudaLaunchCooperativeKernel(const void* stub, dim3 grid, dim3 block, void** arguments, size_t shared_bytes, cudaStream_t) {
	return call([&] { card.launch({card.kernel(stub), grid, block, arguments, shared_bytes, true}); });
}

cudaError_t cudaFuncGetAttributes(cudaFuncAttributes* attributes, const void* stub) {
	return call([&] { attributes->maxThreadsPerBlock = card.kernel(stub).max_threads; });
}

cudaError_t cudaFuncSetAttribute(const void* stub, cudaFuncAttribute attribute, int value) {
	if (attribute != cudaFuncAttributeMaxDynamicSharedMemorySize) return cudaErrorInvalidValue;
	return call([&] { card.allow_shared_bytes(card.kernel(stub), value); });
}

cudaError_t cudaGetDeviceCount(int* count) {
	return call([&] {
		int driver;
		cuDriverGetVersion(&driver);
		if (driver / 1000 < CUDART_VERSION / 1000) throw Fault{cudaErrorInsufficientDriver, "the driver has an older major version"};
		cuDeviceGetCount(count);
	});
}

cudaError_t cudaGetDevice(int* device) {
	return call([&] { *device = 0; });
}

cudaError_t cudaGetDeviceProperties(cudaDeviceProp* properties, int) {
	return call([&] { *properties = card.properties(); });
}

cudaError_t cudaMemGetInfo(size_t* free_bytes, size_t* total_bytes) {
	return call([&] {
		*free_bytes = card.free_bytes();
		*total_bytes = card.properties().totalGlobalMem;
	});
}

cudaError_t cudaMalloc(void** start, size_t bytes) {
	return call([&] { *start = card.allocate(bytes, false); });
}

cudaError_t cudaMallocAsync(void** start, size_t bytes, cudaStream_t) {
	return call([&] { *start = card.allocate(bytes, true); });
}

cudaError_t cudaFree(void* start) {
	return call([&] { card.release(start); });
}

cudaError_t cudaFreeAsync(void* start, cudaStream_t) {
	return cudaFree(start);
}

cudaError_t cudaMemPoolTrimTo(cudaMemPool_t, size_t) {
	return call([&] { card.trim_pool(); });
}

cudaError_t cudaHostAlloc(void** start, size_t bytes, unsigned) {
	return call([&] { *start = memset(aligned_alloc(4096, bytes), char(UNDEFINED), bytes); });
}

cudaError_t cudaMemsetAsync(void* start, int value, size_t bytes, cudaStream_t) {
	return call([&] { card.fill(start, value, bytes); });
}

cudaError_t cudaMemcpyAsync(void* to, const void* from, size_t bytes, cudaMemcpyKind kind, cudaStream_t) {
	return call([&] { card.copy(to, bytes, from, bytes, bytes, 1, kind); });
}

cudaError_t cudaMemcpy2DAsync(void* to, size_t to_pitch, const void* from, size_t from_pitch, size_t width, size_t height,
		cudaMemcpyKind kind, cudaStream_t) {
	return call([&] { card.copy(to, to_pitch, from, from_pitch, width, height, kind); });
}

cudaError_t cudaGetLastError() {
	return emulated_status() != cudaSuccess ? emulated_status() : std::exchange(last_error, cudaSuccess);
}

const char* cudaGetErrorString(cudaError_t code) {
	const char* text;
	cuGetErrorString(code, &text);
	return text;
}

cudaError_t cudaStreamCreateWithFlags(cudaStream_t* stream, unsigned) {
	return call([&] { *stream = reinterpret_cast<cudaStream_t>(&handle); });
}

cudaError_t cudaEventCreateWithFlags(cudaEvent_t* event, unsigned) {
	return call([&] { *event = reinterpret_cast<cudaEvent_t>(&handle); });
}

cudaError_t cudaDeviceGetDefaultMemPool(cudaMemPool_t*, int) { return emulated_status(); }
cudaError_t cudaMemPoolSetAttribute(cudaMemPool_t, cudaMemPoolAttr, void*) { return emulated_status(); }
cudaError_t cudaSetDeviceFlags(unsigned) { return emulated_status(); }
cudaError_t cudaSetDevice(int) { return emulated_status(); }
cudaError_t cudaStreamSynchronize(cudaStream_t) { return emulated_status(); }
cudaError_t cudaStreamWaitEvent(cudaStream_t, cudaEvent_t, unsigned) { return emulated_status(); }
cudaError_t cudaStreamDestroy(cudaStream_t) { return emulated_status(); }
cudaError_t cudaEventRecord(cudaEvent_t, cudaStream_t) { return emulated_status(); }
cudaError_t cudaEventDestroy(cudaEvent_t) { return emulated_status(); }

} // extern "C"
