// Package repository tests the source tree as a whole: its layout, its imports, its doc comments and the manual's links.
package repository
