// Package daos is the Go client of DAOS, the Distributed Asynchronous Object Storage system.
//
// [Connect] returns a [Pool], which opens a [Container]. A container holds named key-value stores ([KV]) and arrays
// ([Array]), which [Container.Update] changes in transactions, and a file system ([FS]). [Mount] is the short way to
// the file system. All types are safe for concurrent use, and every write is durable when it returns.
//
// # Contexts
//
// When a context ends, the call returns its error at once and no longer touches the caller's buffers. The operation
// itself is not aborted: a canceled write may still take effect, even after a later one. A transaction that is
// canceled before its commit has no effect. Data is copied once more under a context that can end than under
// [context.Background].
//
// # Closing
//
// Handles can be closed in any order. Further calls fail with [fs.ErrClosed]; the resources are released once the
// calls in flight have ended and everything that was opened through the handle is closed as well.
//
// # Errors
//
// Test errors with [errors.Is]: against [fs.ErrNotExist], [fs.ErrExist] or [fs.ErrPermission], against a
// [syscall.Errno], or against the constants of [Error]. File operations return an [fs.PathError] or an
// [os.LinkError], as those of package os do.
package daos
