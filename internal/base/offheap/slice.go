package offheap

import "unsafe"

// Slice is n elements in memory that Map has given, all zero. T holds no pointers.
func Slice[T any](n int) []T {
	if n == 0 {
		return nil
	}
	var one T
	return unsafe.Slice((*T)(unsafe.Pointer(unsafe.SliceData(Map(n*int(unsafe.Sizeof(one)))))), n)
}
