// See program_user.ts.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"syscall"

	"daos"
)

var held *daos.File

func call(fsys *daos.FS, verb, path, other string, offset, length int64) (result int64, err error) {
	switch verb {
	case "open":
		held, err = fsys.OpenFile(path, os.O_RDONLY, 0)
		return 0, err
	case "read":
		data := make([]byte, length)
		count, err := held.ReadAt(data, offset)
		if err != nil && err != io.EOF {
			return 0, err
		}
		return int64(count), os.WriteFile(os.Args[1], data[:count], 0o600)
	case "size":
		return held.Seek(0, io.SeekEnd)
	case "close":
		return 0, held.Close()
	case "truncate":
		return 0, fsys.Truncate(path, offset)
	case "rename":
		return 0, fsys.Rename(path, other)
	case "remove":
		return 0, fsys.Remove(path)
	}
	data, err := os.ReadFile(os.Args[1])
	if err != nil {
		return 0, err
	}
	file, err := fsys.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return 0, err
	}
	_, err = file.WriteAt(data, offset)
	return 0, errors.Join(err, file.Close())
}

func main() {
	fsys, err := daos.Mount(context.Background(), "tank", "home", daos.ReadWrite)
	if err != nil {
		log.Fatal(err)
	}
	defer fsys.Close()
	fmt.Println(0)
	for {
		var verb, path, other string
		var offset, length int64
		if _, err := fmt.Scan(&verb, &path, &other, &offset, &length); err != nil {
			return
		}
		result, err := call(fsys, verb, path[1:], other[1:], offset, length)
		if err != nil {
			errno := syscall.EPERM
			errors.As(err, &errno)
			result = -int64(errno)
		}
		fmt.Println(result)
	}
}
