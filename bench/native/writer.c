// librdkafka's side of ../waits/writers.ts, which describes the lines that it reads and prints. All settings are the defaults, but for
// idempotence.
//   writer produce BOOTSTRAP
//   writer commit BOOTSTRAP GROUP
//   writer create BOOTSTRAP TOPIC...   creates topics of 100 partitions, ten in a request, and prints a line for each that fails
#include <librdkafka/rdkafka.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define TOPICS_A_REQUEST 10

static char why[512], value[2000];

static void fail(const char *what, const char *cause) {
  fprintf(stderr, "writer: %s: %s\n", what, cause);
  exit(1);
}

static void set(rd_kafka_conf_t *conf, const char *key, const char *to) {
  if (rd_kafka_conf_set(conf, key, to, why, sizeof why) != RD_KAFKA_CONF_OK) fail(key, why);
}

static void on_delivery(rd_kafka_t *rk, const rd_kafka_message_t *message, void *opaque) {
  (void)rk, (void)opaque;
  if (message->err) printf("%ld %s\n", (long)message->_private, rd_kafka_err2name(message->err));
  else printf("%ld %ld\n", (long)message->_private, (long)message->offset);
}

static void *poll_for_ever(void *rk) {
  for (;;) rd_kafka_poll(rk, 1000);
}

static void produce(rd_kafka_t *rk, long id, const char *topic, int partition) {
  char key[24];
  int length = snprintf(key, sizeof key, "%ld", id);
  rd_kafka_resp_err_t error = rd_kafka_producev(rk, RD_KAFKA_V_TOPIC(topic), RD_KAFKA_V_PARTITION(partition), RD_KAFKA_V_KEY(key, length),
                                                RD_KAFKA_V_VALUE(value, sizeof value), RD_KAFKA_V_OPAQUE((void *)id), RD_KAFKA_V_END);
  if (error) printf("%ld %s\n", id, rd_kafka_err2name(error));
}

// librdkafka gives a commit up after two retries, where Java's commitSync goes on.
static void commit(rd_kafka_t *rk, long id, const char *topic, int partition) {
  rd_kafka_topic_partition_list_t *offsets = rd_kafka_topic_partition_list_new(1);
  rd_kafka_topic_partition_list_add(offsets, topic, partition)->offset = id;
  while (rd_kafka_commit(rk, offsets, 0)) usleep(100000);
  rd_kafka_topic_partition_list_destroy(offsets);
  printf("%ld %ld\n", id, id);
}

static void create(rd_kafka_t *rk, char **names, size_t count) {
  rd_kafka_NewTopic_t *topics[TOPICS_A_REQUEST];
  if (count > TOPICS_A_REQUEST) count = TOPICS_A_REQUEST;
  for (size_t i = 0; i < count; i++) topics[i] = rd_kafka_NewTopic_new(names[i], 100, 3, why, sizeof why);
  rd_kafka_queue_t *queue = rd_kafka_queue_new(rk);
  rd_kafka_CreateTopics(rk, topics, count, NULL, queue);
  rd_kafka_event_t *event = rd_kafka_queue_poll(queue, -1);
  rd_kafka_resp_err_t of_all = rd_kafka_event_error(event);
  const rd_kafka_topic_result_t **results = of_all ? NULL : rd_kafka_CreateTopics_result_topics(event, &count);
  for (size_t i = 0; i < count; i++) {
    rd_kafka_resp_err_t error = of_all ? of_all : rd_kafka_topic_result_error(results[i]);
    if (error) puts(rd_kafka_err2name(error));
  }
}

int main(int argc, char **argv) {
  if (argc < 3) fail("arguments", "see the head of writer.c");
  int commits = strcmp(argv[1], "commit") == 0, produces = strcmp(argv[1], "produce") == 0;
  setvbuf(stdout, NULL, _IOLBF, 0);
  rd_kafka_conf_t *conf = rd_kafka_conf_new();
  set(conf, "bootstrap.servers", argv[2]);
  set(conf, "log_level", "0");
  if (commits) set(conf, "group.id", argv[3]);
  if (produces) set(conf, "enable.idempotence", "true"), rd_kafka_conf_set_dr_msg_cb(conf, on_delivery);
  rd_kafka_t *rk = rd_kafka_new(commits ? RD_KAFKA_CONSUMER : RD_KAFKA_PRODUCER, conf, why, sizeof why);
  if (rk == NULL) fail("client", why);
  pthread_t poller;
  pthread_create(&poller, NULL, poll_for_ever, rk);
  long id;
  int partition;
  char topic[250];
  if (commits || produces)
    while (scanf("%ld %249s %d", &id, topic, &partition) == 3) (commits ? commit : produce)(rk, id, topic, partition);
  else
    for (int i = 3; i < argc; i += TOPICS_A_REQUEST) create(rk, argv + i, argc - i);
  // Exits without closing the client, which would take seconds.
  _Exit(0);
}
