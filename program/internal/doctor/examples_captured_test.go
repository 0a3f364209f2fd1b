package doctor

import "github.com/postrider/postrider/internal/admin"

func capturedExamples() []example {
	return []example{{onPostgres, "captured", func(f *facts) {
		f.status.is.Captured = []admin.CapturedTable{{Table: "public.products", Topic: "products", Key: []string{"id"}, Columns: []string{"name", "price"}}}
	}}}
}
