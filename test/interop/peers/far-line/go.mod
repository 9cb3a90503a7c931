module far-line

go 1.21
