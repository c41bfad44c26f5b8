package daos

/*
#include <daos.h>

// The library takes arrays of pointers, which cgo does not let Go pass.

static int get_attr(bool is_pool, daos_handle_t h, const char *name, void *value, size_t *size) {
	return (is_pool ? daos_pool_get_attr : daos_cont_get_attr)(h, 1, &name, &value, size, NULL);
}

static int set_attr(bool is_pool, daos_handle_t h, const char *name, const void *value, size_t size) {
	return (is_pool ? daos_pool_set_attr : daos_cont_set_attr)(h, 1, &name, &value, &size, NULL);
}

static int del_attr(bool is_pool, daos_handle_t h, const char *name) {
	return (is_pool ? daos_pool_del_attr : daos_cont_del_attr)(h, 1, &name, NULL);
}

static int list_attr(bool is_pool, daos_handle_t h, void *names, size_t *size) {
	return (is_pool ? daos_pool_list_attr : daos_cont_list_attr)(h, names, size, NULL);
}
*/
import "C"

import (
	"context"
	"strings"
)

// attributes are the user attributes of a pool or a container.
type attributes struct {
	owner  *handle
	cookie C.daos_handle_t
	isPool C.bool
}

// Attribute returns the value of a user attribute, or fails with [fs.ErrNotExist].
func (a *attributes) Attribute(ctx context.Context, name string) ([]byte, error) {
	value, err := call(ctx, func() ([]byte, error) {
		return sized(valueBytesExpected, func(buffer []byte) (int, error) {
			size := C.size_t(len(buffer))
			rc := C.get_attr(a.isPool, a.cookie, cString(name), cBytes(buffer), &size)
			return int(size), derError(rc)
		})
	}, a.owner)
	return value, describe(err, "get attribute %q", name)
}

// SetAttribute creates or replaces a user attribute.
func (a *attributes) SetAttribute(ctx context.Context, name string, value []byte) error {
	data := private(ctx, value)
	err := do(ctx, func() error {
		return derError(C.set_attr(a.isPool, a.cookie, cString(name), cBytes(data), C.size_t(len(data))))
	}, a.owner)
	return describe(err, "set attribute %q", name)
}

// DeleteAttribute removes a user attribute, or fails with [fs.ErrNotExist].
func (a *attributes) DeleteAttribute(ctx context.Context, name string) error {
	err := do(ctx, func() error { return derError(C.del_attr(a.isPool, a.cookie, cString(name))) }, a.owner)
	return describe(err, "delete attribute %q", name)
}

// AttributeNames lists the user attributes.
func (a *attributes) AttributeNames(ctx context.Context) ([]string, error) {
	names, err := call(ctx, func() ([]byte, error) {
		return sized(valueBytesExpected, func(buffer []byte) (int, error) {
			size := C.size_t(len(buffer))
			rc := C.list_attr(a.isPool, a.cookie, cBytes(buffer), &size)
			return int(size), derError(rc)
		})
	}, a.owner)
	return strings.FieldsFunc(string(names), func(r rune) bool { return r == 0 }), describe(err, "list attributes")
}
