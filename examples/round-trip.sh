#!/bin/sh
exec node "$(dirname "$0")/round-trip.mjs"
