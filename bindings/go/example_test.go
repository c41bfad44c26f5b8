package daos_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log"
	"time"

	"daos"
)

func ExampleContainer_Update() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	container, err := pool.OpenContainer(ctx, "home", daos.ReadWrite)
	if err != nil {
		log.Fatal(err)
	}
	defer container.Close()
	jobs, err := container.KV(ctx, "jobs", nil)
	if err != nil {
		log.Fatal(err)
	}
	defer jobs.Close()

	// Of all workers that run this, one gets the job.
	var owner []byte
	err = container.Update(ctx, func(tx *daos.Tx) (err error) {
		if owner, err = jobs.In(tx).Get(ctx, "job 1"); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		owner = []byte("worker 7")
		return jobs.In(tx).Put(ctx, "job 1", owner)
	})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%s has the job\n", owner)
	// Output: worker 7 has the job
}
