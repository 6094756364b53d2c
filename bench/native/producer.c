// A producer with librdkafka and acks=all, for the cells in ../waits. It writes to the partitions in turn.
//   producer PACE BOOTSTRAP TOPIC PARTITIONS IDEMPOTENT
// The paces:
//   steady   a record of 700 bytes every 10 ms, however long earlier ones wait
//   brisk    the same every millisecond, which warms a broker up
//   full     records of 1 KiB as fast as they are acknowledged, with up to 32 MiB under way
// For each acknowledgement (full: each 100th) it prints when the record was sent, and how long it waited.
// Times are milliseconds of the monotonic clock. The end of standard input ends the writing.
// The exit code is 3 if records still wait 120 s later.
#include <librdkafka/rdkafka.h>
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define FULL_PRINTS_EVERY 100

static char why[512], value[1024];
static long acknowledged, prints_every = 1;

static void fail(const char *what, const char *cause) {
  fprintf(stderr, "producer: %s: %s\n", what, cause);
  exit(1);
}

static intptr_t now_us(void) {
  struct timespec t;
  clock_gettime(CLOCK_MONOTONIC, &t);
  return t.tv_sec * 1000000 + t.tv_nsec / 1000;
}

static void set(rd_kafka_conf_t *conf, const char *key, const char *to) {
  if (rd_kafka_conf_set(conf, key, to, why, sizeof why) != RD_KAFKA_CONF_OK) fail(key, why);
}

static void on_delivery(rd_kafka_t *rk, const rd_kafka_message_t *message, void *opaque) {
  (void)rk, (void)opaque;
  if (message->err) fail("produce", rd_kafka_err2str(message->err));
  intptr_t sent = (intptr_t)message->_private;
  if (acknowledged++ % prints_every == 0) printf("%.3f %.3f\n", sent / 1e3, (now_us() - sent) / 1e3);
}

static int has_input_ended(void) {
  return poll(&(struct pollfd){.fd = 0, .events = POLLIN}, 1, 0) > 0;
}

static void steady(rd_kafka_t *rk, rd_kafka_topic_t *topic, int partitions, long period_us) {
  for (long n = 0, due = now_us(); !has_input_ended(); n++, due += period_us) {
    while (now_us() < due) rd_kafka_poll(rk, (due - now_us()) / 1000 + 1);
    if (rd_kafka_produce(topic, n % partitions, 0, value, 700, NULL, 0, (void *)now_us()) != 0)
      fail("produce", rd_kafka_err2str(rd_kafka_last_error()));
  }
}

static void full(rd_kafka_t *rk, rd_kafka_topic_t *topic, int partitions) {
  for (long run = 0; !has_input_ended(); run++, rd_kafka_poll(rk, 0))
    for (int n = 0; n < FULL_PRINTS_EVERY; n++)
      while (rd_kafka_produce(topic, run % partitions, 0, value, sizeof value, NULL, 0, (void *)now_us()) != 0) {
        if (rd_kafka_last_error() != RD_KAFKA_RESP_ERR__QUEUE_FULL) fail("produce", rd_kafka_err2str(rd_kafka_last_error()));
        rd_kafka_poll(rk, 100);
      }
}

int main(int argc, char **argv) {
  if (argc != 6) fail("arguments", "see the head of producer.c");
  int is_full = strcmp(argv[1], "full") == 0;
  setvbuf(stdout, NULL, _IOLBF, 0);
  rd_kafka_conf_t *conf = rd_kafka_conf_new();
  set(conf, "bootstrap.servers", argv[2]);
  set(conf, "enable.idempotence", argv[5]);
  set(conf, "socket.nagle.disable", "true");
  set(conf, "log_level", "0");
  set(conf, "linger.ms", is_full ? "20" : "0");
  if (is_full) prints_every = FULL_PRINTS_EVERY, set(conf, "queue.buffering.max.kbytes", "32768");
  rd_kafka_conf_set_dr_msg_cb(conf, on_delivery);
  rd_kafka_t *rk = rd_kafka_new(RD_KAFKA_PRODUCER, conf, why, sizeof why);
  if (rk == NULL) fail("client", why);
  rd_kafka_topic_t *topic = rd_kafka_topic_new(rk, argv[3], NULL);
  if (topic == NULL) fail(argv[3], rd_kafka_err2str(rd_kafka_last_error()));
  if (is_full) full(rk, topic, atoi(argv[4]));
  else steady(rk, topic, atoi(argv[4]), strcmp(argv[1], "brisk") == 0 ? 1000 : 10000);
  if (rd_kafka_flush(rk, 120000)) _Exit(3);
  // Exits without closing the client, which would take seconds.
  _Exit(0);
}
