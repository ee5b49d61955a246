// Package directio writes and reads files past the page cache where the file
// system can do that, and by its ordinary ways where it cannot. Fresh pages of
// the page cache cost more CPU than everything else that is done to a large
// file which is written once; and what is read past it costs the same each time
// and drives nothing else out.
//
// Only vfs.Default on Linux is passed by; on every other file system, one in
// memory above all, the same calls go through it.
//
// OpenCached is for the small reads that users wait for, which gain from the page cache.
//
// A Queue reads many places of many files with one call of the kernel (io_uring), or
// with preads where it may not.
package directio
