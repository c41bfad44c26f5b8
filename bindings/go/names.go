package daos

// #include <daos.h>
import "C"

import (
	"context"
	"encoding/binary"
	"fmt"
	"iter"
)

// The names of a container's objects are a key-value store. Its ID and its entries are those of
// packages/client/src/names.ts.

// Kind is the type of a named object.
type Kind uint32

// The values are stored.
const (
	KindKV    Kind = 0
	KindArray Kind = 1
)

func (k Kind) String() string {
	if k == KindKV {
		return "key-value store"
	}
	return "array"
}

// NamedObject is a key-value store or an array of a container.
type NamedObject struct {
	Name string
	Kind Kind
}

// storedEntry is a value of the name table, in little-endian order.
type storedEntry struct {
	Lo, Hi uint64
	Kind   Kind
	_      [44]byte
}

func (e storedEntry) oid() C.daos_obj_id_t {
	return C.daos_obj_id_t{lo: C.uint64_t(e.Lo), hi: C.uint64_t(e.Hi)}
}

func (c *Container) openNames(ctx context.Context) (*KV, error) {
	return call(ctx, func() (*KV, error) {
		oid := C.daos_obj_id_t{hi: 2}
		if err := derError(C.daos_obj_generate_oid2(c.coh, &oid, C.DAOS_OT_KV_HASHED, 0, C.DAOS_OCH_SHD_TINY, 0)); err != nil {
			return nil, err
		}
		return c.openKV(oid, "the name table")
	}, c.handle)
}

// findEntry returns errNotExist, unwrapped, for a name that has no entry.
func findEntry(ctx context.Context, names *KV, name string) (entry storedEntry, err error) {
	value, err := names.get(ctx, name)
	if err != nil {
		return entry, err
	}
	if n, err := binary.Decode(value, binary.LittleEndian, &entry); err != nil || n != len(value) || entry.Kind > KindArray {
		return entry, fmt.Errorf("the entry of %q in the name table is corrupt: %w", name, Error(-C.DER_DF_INVAL))
	}
	return entry, nil
}

// resolve returns the ID of a named object. Of several clients that create it at once, all get the same.
func (c *Container) resolve(
	ctx context.Context, name string, kind Kind, mustExist bool, create func(*Tx) (C.daos_obj_id_t, error),
) (C.daos_obj_id_t, error) {
	names, err := c.openNames(ctx)
	if err != nil {
		return C.daos_obj_id_t{}, err
	}
	defer closeWithin(ctx, names)

	entry, err := findEntry(ctx, names, name)
	if err == errNotExist && !mustExist && c.isWritable {
		err = c.Update(ctx, func(tx *Tx) (err error) {
			if entry, err = findEntry(ctx, names.In(tx), name); err != errNotExist {
				return err
			}
			oid, err := create(tx)
			if err != nil {
				return err
			}
			entry = storedEntry{Lo: uint64(oid.lo), Hi: uint64(oid.hi), Kind: kind}
			value, err := binary.Append(nil, binary.LittleEndian, entry)
			if err != nil {
				return err
			}
			return names.In(tx).put(ctx, name, value, 0)
		})
	}
	if err == nil && entry.Kind != kind {
		err = invalid("its type is %q", entry.Kind)
	}
	return entry.oid(), err
}

// allocateID returns an object ID that no other client gets.
func (c *Container) allocateID(ctx context.Context, objectType uint32, class string) (C.daos_obj_id_t, error) {
	return call(ctx, func() (C.daos_obj_id_t, error) {
		var oid C.daos_obj_id_t
		var classID C.daos_oclass_id_t
		if class != "" {
			if classID = C.daos_oclass_id_t(C.daos_oclass_name2id(cString(class))); classID == C.OC_UNKNOWN {
				return oid, invalid("there is no object class %q", class)
			}
		}
		if err := derError(C.daos_cont_alloc_oids(c.coh, 1, &oid.lo, nil)); err != nil {
			return oid, err
		}
		rc := C.daos_obj_generate_oid2(c.coh, &oid, objectType, classID, 0, 0)
		return oid, derError(rc)
	}, c.handle)
}

// Objects iterates over the named stores and arrays, in no particular order. An error is the last item.
func (c *Container) Objects(ctx context.Context) iter.Seq2[NamedObject, error] {
	return func(yield func(NamedObject, error) bool) {
		if err := c.eachObject(ctx, func(found NamedObject) bool { return yield(found, nil) }); err != nil {
			yield(NamedObject{}, describe(err, "list the objects of container %q", c.name))
		}
	}
}

func (c *Container) eachObject(ctx context.Context, visit func(NamedObject) bool) error {
	names, err := c.openNames(ctx)
	if err != nil {
		return err
	}
	defer closeWithin(ctx, names)
	for name, err := range names.Keys(ctx) {
		if err != nil {
			return err
		}
		entry, err := findEntry(ctx, names, name)
		if err == errNotExist {
			continue // destroyed since it was listed
		}
		if err != nil || !visit(NamedObject{name, entry.Kind}) {
			return err
		}
	}
	return nil
}

// DestroyObject removes a store or an array together with its name, or fails with [fs.ErrNotExist].
func (c *Container) DestroyObject(ctx context.Context, name string) error {
	names, err := c.openNames(ctx)
	if err != nil {
		return describe(err, "destroy object %q", name)
	}
	defer closeWithin(ctx, names)
	err = c.Update(ctx, func(tx *Tx) error {
		entry, err := findEntry(ctx, names.In(tx), name)
		if err != nil {
			return err
		}
		if err := c.punchObject(ctx, tx, entry.oid()); err != nil {
			return err
		}
		return names.In(tx).delete(ctx, name)
	})
	return describe(err, "destroy object %q", name)
}

func (c *Container) punchObject(ctx context.Context, tx *Tx, oid C.daos_obj_id_t) error {
	return do(ctx, func() error {
		var oh C.daos_handle_t
		if err := derError(C.daos_obj_open(c.coh, oid, c.objectMode(), &oh, nil)); err != nil {
			return err
		}
		defer C.daos_obj_close(oh, nil)
		return derError(C.daos_obj_punch(oh, tx.th, 0, nil))
	}, tx.handle)
}
