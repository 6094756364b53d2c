CREATE TABLE accounts (name text PRIMARY KEY, balance bigint NOT NULL);
INSERT INTO accounts VALUES ('alice', 1000000), ('bob', 1000000), ('carol', 1000000);

CREATE TABLE orders (
  id serial PRIMARY KEY,
  number bigint NOT NULL UNIQUE,
  customer text NOT NULL REFERENCES accounts,
  status text NOT NULL DEFAULT 'new',
  created_at timestamptz NOT NULL DEFAULT now()
);
CREATE TABLE lines (id serial PRIMARY KEY, order_id int NOT NULL REFERENCES orders, item text, quantity int, price int);
CREATE TABLE outbox (id uuid PRIMARY KEY DEFAULT gen_random_uuid(), payload jsonb NOT NULL);
