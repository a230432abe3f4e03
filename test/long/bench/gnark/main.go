// Times one MSM of gnark-crypto for `npm run bench -- msm`.
//
// Usage: gnark-msm G1|G2 FILE. The file holds the points and then the scalars, as Montgomery words.
// The output is [[wall ms, CPU ms], the sum's words in hex].
package main

import (
	"fmt"
	"log"
	"os"
	"syscall"
	"time"
	"unsafe"

	"github.com/consensys/gnark-crypto/ecc"
	bls "github.com/consensys/gnark-crypto/ecc/bls12-381"
	"github.com/consensys/gnark-crypto/ecc/bls12-381/fr"
)

func main() {
	data, err := os.ReadFile(os.Args[2])
	check(err)
	if os.Args[1] == "G1" {
		measure(data, new(bls.G1Affine).MultiExp)
	} else {
		measure(data, new(bls.G2Affine).MultiExp)
	}
}

func measure[P any](data []byte, msm func([]P, []fr.Element, ecc.MultiExpConfig) (*P, error)) {
	size := int(unsafe.Sizeof(*new(P)))
	count := len(data) / (size + fr.Bytes)
	points := unsafe.Slice((*P)(unsafe.Pointer(&data[0])), count)
	scalars := unsafe.Slice((*fr.Element)(unsafe.Pointer(&data[count*size])), count)
	start, startCPU := time.Now(), cpuTime()
	sum, err := msm(points, scalars, ecc.MultiExpConfig{})
	wall, cpu := time.Since(start), cpuTime()-startCPU
	check(err)
	fmt.Printf("[[%f, %f], \"%x\"]\n", 1e3*wall.Seconds(), 1e3*cpu.Seconds(), unsafe.Slice((*byte)(unsafe.Pointer(sum)), size))
}

func cpuTime() time.Duration {
	var usage syscall.Rusage
	check(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
