module adapter

go 1.15
