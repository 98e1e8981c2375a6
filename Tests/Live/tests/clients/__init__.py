"""Stock, hostile and numerous clients, and the limits that they meet."""
