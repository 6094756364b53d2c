-- The tables of the examples with Postgres.
CREATE TABLE stock_moves (order_id bigint PRIMARY KEY);
CREATE TABLE audit (id bigserial PRIMARY KEY, order_id bigint NOT NULL);
CREATE TABLE outbox (id bigserial PRIMARY KEY, payload text NOT NULL);
CREATE TABLE offsets (part int PRIMARY KEY, next_offset bigint NOT NULL);
