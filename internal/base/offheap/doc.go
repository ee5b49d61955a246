// Package offheap is memory outside the Go heap, in large pages where the system
// has them: for tables of hundreds of megabytes that are read here and there. What
// is not in the processor's cache costs two to three times as much there where its
// page is not in the cache of pages either, and the collector has nothing to scan.
//
// It may hold no pointers into the Go heap: the collector does not see them.
package offheap
