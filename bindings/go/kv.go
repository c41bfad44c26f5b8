package daos

/*
#include <daos.h>

// A scatter list contains pointers, which cgo does not let Go pass.
static int kv_list(daos_handle_t oh, daos_handle_t th, uint32_t *nr, daos_key_desc_t *kds, void *keys, size_t size, daos_anchor_t *anchor) {
	d_iov_t iov = {.iov_buf = keys, .iov_buf_len = size};

	return daos_kv_list(oh, th, nr, kds, &(d_sg_list_t){.sg_nr = 1, .sg_iovs = &iov}, anchor, NULL);
}
*/
import "C"

import (
	"context"
	"iter"
)

const (
	// A larger value takes a second round trip.
	valueBytesExpected = 16 << 10
	pageKeysMax        = 256
	// At least the longest key.
	pageKeyBytesMax = 64 << 10
)

// KV is a key-value store. A key has 1 byte to 8 KiB, none of them zero; a value has up to 64 MiB and may be empty.
type KV struct{ object }

// KVOptions are the options of [Container.KV].
type KVOptions struct {
	MustExist bool   // fail with [fs.ErrNotExist] instead of creating the store
	Class     string // the object class of a new store, such as "RP_2GX"; default: chosen for the container's redundancy
}

// KV opens the key-value store with this name, which is the same in every language. A missing one is created, unless the
// container is open read-only. The options may be nil.
func (c *Container) KV(ctx context.Context, name string, options *KVOptions) (*KV, error) {
	o := orDefault(options)
	oid, err := c.resolve(ctx, name, KindKV, o.MustExist, func(*Tx) (C.daos_obj_id_t, error) {
		return c.allocateID(ctx, C.DAOS_OT_KV_HASHED, o.Class)
	})
	if err != nil {
		return nil, describe(err, "open key-value store %q", name)
	}
	kv, err := call(ctx, func() (*KV, error) { return c.openKV(oid, name) }, c.handle)
	return kv, describe(err, "open key-value store %q", name)
}

// openKV runs inside a call.
func (c *Container) openKV(oid C.daos_obj_id_t, name string) (*KV, error) {
	var oh C.daos_handle_t
	if err := derError(C.daos_kv_open(c.coh, oid, c.objectMode(), &oh, nil)); err != nil {
		return nil, err
	}
	h := newHandle(c.handle, func() error { return derError(C.daos_kv_close(oh, nil)) })
	return &KV{object{handle: h, oh: oh, name: name}}, nil
}

// Close closes the store, and all its views.
func (kv *KV) Close() error {
	return describe(kv.handle.close(), "close key-value store %q", kv.name)
}

// In returns a view of the store whose calls are part of a transaction.
func (kv *KV) In(tx *Tx) *KV {
	view := *kv
	view.tx = tx
	return &view
}

// Get returns the value of a key, or fails with [fs.ErrNotExist].
func (kv *KV) Get(ctx context.Context, key string) ([]byte, error) {
	value, err := kv.get(ctx, key)
	return value, describe(err, "get %.100q from %q", key, kv.name)
}

func (kv *KV) get(ctx context.Context, key string) ([]byte, error) {
	return call(ctx, func() ([]byte, error) {
		return sized(valueBytesExpected, func(buffer []byte) (int, error) {
			size := C.daos_size_t(len(buffer))
			if rc := C.daos_kv_get(kv.oh, kv.th(), C.DAOS_COND_KEY_GET, cString(key), &size, cBytes(buffer), nil); rc != -C.DER_REC2BIG {
				return int(size), derError(rc)
			}
			return int(size), nil
		})
	}, kv.handles()...)
}

// Put stores a value.
func (kv *KV) Put(ctx context.Context, key string, value []byte) error {
	return describe(kv.put(ctx, key, value, 0), "put %.100q into %q", key, kv.name)
}

// Insert stores a value, or fails with [fs.ErrExist] if the key has one.
func (kv *KV) Insert(ctx context.Context, key string, value []byte) error {
	return describe(kv.put(ctx, key, value, C.DAOS_COND_KEY_INSERT), "insert %.100q into %q", key, kv.name)
}

func (kv *KV) put(ctx context.Context, key string, value []byte, condition C.uint64_t) error {
	data := private(ctx, value)
	return do(ctx, func() error {
		return derError(C.daos_kv_put(kv.oh, kv.th(), condition, cString(key), C.daos_size_t(len(data)), cBytes(data), nil))
	}, kv.handles()...)
}

// Delete removes a key, if it exists.
func (kv *KV) Delete(ctx context.Context, key string) error {
	return describe(kv.delete(ctx, key), "delete %.100q from %q", key, kv.name)
}

func (kv *KV) delete(ctx context.Context, key string) error {
	return do(ctx, func() error { return derError(C.daos_kv_remove(kv.oh, kv.th(), 0, cString(key), nil)) }, kv.handles()...)
}

// Keys iterates over the keys, in no particular order. An error is the last item. Outside a transaction, keys that are
// added or removed meanwhile may or may not appear.
func (kv *KV) Keys(ctx context.Context) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		for at := (page[string]{}); !at.isLast(); {
			var err error
			if at, err = kv.keysAt(ctx, at.next); err != nil {
				yield("", describe(err, "list the keys of %q", kv.name))
				return
			}
			for _, key := range at.items {
				if !yield(key, nil) {
					return
				}
			}
		}
	}
}

// A page is part of a listing. The zero page precedes the first.
type page[T any] struct {
	items []T
	next  C.daos_anchor_t
}

func (p *page[T]) isLast() bool {
	return p.next.da_type == C.DAOS_ANCHOR_TYPE_EOF
}

func (kv *KV) keysAt(ctx context.Context, anchor C.daos_anchor_t) (page[string], error) {
	return call(ctx, func() (page[string], error) {
		count := C.uint32_t(pageKeysMax)
		descriptors := make([]C.daos_key_desc_t, count)
		packed := make([]byte, pageKeyBytesMax)
		if err := derError(C.kv_list(kv.oh, kv.th(), &count, &descriptors[0], cBytes(packed), pageKeyBytesMax, &anchor)); err != nil {
			return page[string]{}, err
		}
		keys := make([]string, count)
		for i := range keys {
			length := descriptors[i].kd_key_len
			keys[i], packed = string(packed[:length]), packed[length:]
		}
		return page[string]{keys, anchor}, nil
	}, kv.handles()...)
}
