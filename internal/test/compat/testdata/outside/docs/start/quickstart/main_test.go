package main

func Example() {
	main()
	// Output: eve: hello from Go
}
