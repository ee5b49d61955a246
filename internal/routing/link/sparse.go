package link

import "sync/atomic"

// sparse is an array of atomic values that allocates its pages on first use.
type sparse[T any] struct {
	length int
	pages  atomic.Pointer[[]atomic.Pointer[[pageLength]T]]
}

const pageLength = 256

// peek returns an element, or nil if it is out of range or its page has never been used.
func (s *sparse[T]) peek(i uint32) *T {
	if pages := s.pages.Load(); pages != nil && int(i) < s.length {
		if page := (*pages)[i/pageLength].Load(); page != nil {
			return &page[i%pageLength]
		}
	}
	return nil
}

// at returns an element that is in range.
func (s *sparse[T]) at(i uint32) *T {
	if v := s.peek(i); v != nil {
		return v
	}
	if s.pages.Load() == nil {
		s.pages.CompareAndSwap(nil, new(make([]atomic.Pointer[[pageLength]T], (s.length+pageLength-1)/pageLength)))
	}
	page := &(*s.pages.Load())[i/pageLength]
	page.CompareAndSwap(nil, new([pageLength]T))
	return &page.Load()[i%pageLength]
}

// all yields the elements of the pages in use.
func (s *sparse[T]) all(yield func(*T) bool) {
	pages := s.pages.Load()
	for i := 0; pages != nil && i < len(*pages); i++ {
		page := (*pages)[i].Load()
		for j := 0; page != nil && j < pageLength; j++ {
			if !yield(&page[j]) {
				return
			}
		}
	}
}
