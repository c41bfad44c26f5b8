module daos/proto

go 1.25
