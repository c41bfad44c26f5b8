module daos

go 1.25
