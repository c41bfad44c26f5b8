package daos

import (
	"errors"
	"io/fs"
	"sync"
)

// A handle counts the references to a resource of the C library, and releases it after the last. There is one for the
// owner until it calls close, one for each call in flight, and one for each handle that was opened through this one.
type handle struct {
	parent  *handle
	release func() error

	mu       sync.Mutex
	refs     int
	isClosed bool
}

// newHandle must run inside a call that holds the parent, which therefore cannot have been released.
func newHandle(parent *handle, release func() error) *handle {
	if parent != nil {
		parent.mu.Lock()
		parent.refs++
		parent.mu.Unlock()
	}
	return &handle{parent: parent, release: release, refs: 1}
}

func (h *handle) check() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.isClosed {
		return fs.ErrClosed
	}
	return nil
}

func (h *handle) ref() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.isClosed {
		return fs.ErrClosed
	}
	h.refs++
	return nil
}

// unref must not run inside a call: a release needs a slot of its own.
func (h *handle) unref() error {
	h.mu.Lock()
	h.refs--
	isLast := h.refs == 0
	h.mu.Unlock()
	if !isLast {
		return nil
	}
	slots <- struct{}{}
	err := h.release()
	<-slots
	if h.parent != nil {
		if parentErr := h.parent.unref(); parentErr != nil {
			return errors.Join(err, parentErr)
		}
	}
	return err
}

func (h *handle) close() error {
	h.mu.Lock()
	wasClosed := h.isClosed
	h.isClosed = true
	h.mu.Unlock()
	if wasClosed {
		return fs.ErrClosed
	}
	return h.unref()
}
