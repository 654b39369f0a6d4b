import com.amazonaws.auth.DefaultAWSCredentialsProviderChain;
import com.amazonaws.client.builder.AwsClientBuilder.EndpointConfiguration;
import com.amazonaws.services.cloudwatch.AmazonCloudWatchClientBuilder;
import com.amazonaws.services.dynamodbv2.AmazonDynamoDB;
import com.amazonaws.services.dynamodbv2.AmazonDynamoDBClientBuilder;
import com.amazonaws.services.dynamodbv2.AmazonDynamoDBStreamsClientBuilder;
import com.amazonaws.services.dynamodbv2.model.AttributeDefinition;
import com.amazonaws.services.dynamodbv2.model.AttributeValue;
import com.amazonaws.services.dynamodbv2.model.BillingMode;
import com.amazonaws.services.dynamodbv2.model.CreateTableRequest;
import com.amazonaws.services.dynamodbv2.model.Get;
import com.amazonaws.services.dynamodbv2.model.KeySchemaElement;
import com.amazonaws.services.dynamodbv2.model.KeyType;
import com.amazonaws.services.dynamodbv2.model.ScalarAttributeType;
import com.amazonaws.services.dynamodbv2.model.StreamSpecification;
import com.amazonaws.services.dynamodbv2.model.StreamViewType;
import com.amazonaws.services.dynamodbv2.model.TransactGetItem;
import com.amazonaws.services.dynamodbv2.model.TransactGetItemsRequest;
import com.amazonaws.services.dynamodbv2.model.TransactWriteItem;
import com.amazonaws.services.dynamodbv2.model.TransactWriteItemsRequest;
import com.amazonaws.services.dynamodbv2.model.TransactionCanceledException;
import com.amazonaws.services.dynamodbv2.model.Update;
import com.amazonaws.services.dynamodbv2.streamsadapter.AmazonDynamoDBStreamsAdapterClient;
import com.amazonaws.services.dynamodbv2.streamsadapter.StreamsWorkerFactory;
import com.amazonaws.services.dynamodbv2.streamsadapter.model.RecordAdapter;
import com.amazonaws.services.dynamodbv2.util.TableUtils;
import com.amazonaws.services.kinesis.clientlibrary.interfaces.IRecordProcessorCheckpointer;
import com.amazonaws.services.kinesis.clientlibrary.interfaces.v2.IRecordProcessor;
import com.amazonaws.services.kinesis.clientlibrary.lib.worker.InitialPositionInStream;
import com.amazonaws.services.kinesis.clientlibrary.lib.worker.KinesisClientLibConfiguration;
import com.amazonaws.services.kinesis.clientlibrary.lib.worker.ShutdownReason;
import com.amazonaws.services.kinesis.clientlibrary.types.InitializationInput;
import com.amazonaws.services.kinesis.clientlibrary.types.ProcessRecordsInput;
import com.amazonaws.services.kinesis.clientlibrary.types.ShutdownInput;
import com.amazonaws.services.kinesis.metrics.interfaces.MetricsLevel;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;

/**
 * A consumer as Java programs have it: the Kinesis Client Library follows a table's stream, through the adapter that AWS has for it. It
 * keeps its leases in a table of its own, and goes on with the children of shards that end.
 */
public final class Scenario {
    private static final String TABLE = "Orders";
    private static final int ORDERS = 4;
    /** Partitions whose shards must have been read: the table is split while this runs. */
    private static final int PARTITIONS = 2;

    /** The newest version of each order that the consumer was told. */
    private static final Map<String, Long> TOLD = new HashMap<>();
    private static final Set<String> SHARDS_READ = new HashSet<>();

    public static void main(String[] arguments) throws Exception {
        var credentials = new DefaultAWSCredentialsProviderChain();
        var endpoint = new EndpointConfiguration(System.getenv("AWS_ENDPOINT_URL"), System.getenv("AWS_REGION"));
        var database = AmazonDynamoDBClientBuilder.standard().withEndpointConfiguration(endpoint).build();
        var streams = AmazonDynamoDBStreamsClientBuilder.standard().withEndpointConfiguration(endpoint).build();
        // Nobody listens there, and nothing is sent without metrics.
        var metrics = AmazonCloudWatchClientBuilder.standard().withEndpointConfiguration(endpoint).build();

        var configuration = new KinesisClientLibConfiguration("consumer", createTable(database), credentials, "worker")
                .withInitialPositionInStream(InitialPositionInStream.TRIM_HORIZON)
                .withBillingMode(BillingMode.PAY_PER_REQUEST)
                .withMetricsLevel(MetricsLevel.NONE)
                // Patience is for production.
                .withFailoverTimeMillis(1_000)
                .withParentShardPollIntervalMillis(200)
                .withIdleTimeBetweenReadsInMillis(200);
        var worker = StreamsWorkerFactory.createDynamoDbStreamsWorker(
                Processor::new, configuration, new AmazonDynamoDBStreamsAdapterClient(streams), database, metrics);
        var consumer = new Thread(worker);
        consumer.setDaemon(true);
        consumer.start();

        long version = 0;
        while (partitionsRead() < PARTITIONS) {
            version++;
            for (int order = 0; order < ORDERS; order++) {
                database.putItem(TABLE, Map.of(
                        "id", new AttributeValue("order-" + order),
                        "version", new AttributeValue().withN(Long.toString(version))));
            }
            transactions(database, ++version);
            Thread.sleep(20);
        }
        while (!isTold(version)) {
            Thread.sleep(20);
        }
        System.out.printf("kinesis client library: %d checks passed%n", version * ORDERS);
        System.exit(0);
    }

    /**
     * Gives all orders their next version in one transaction, by the AWS SDK for Java 1. It is sent again with its token, which changes
     * nothing, and with another token, which cancels it.
     */
    private static void transactions(AmazonDynamoDB database, long version) {
        var keys = IntStream.range(0, ORDERS).mapToObj(order -> Map.of("id", new AttributeValue("order-" + order))).toList();
        var next = new AttributeValue().withN(Long.toString(version));
        var updates = keys.stream().map(key -> new TransactWriteItem().withUpdate(new Update()
                .withTableName(TABLE)
                .withKey(key)
                .withUpdateExpression("SET version = :next")
                .withConditionExpression("version < :next")
                .withExpressionAttributeValues(Map.of(":next", next)))).toList();
        var request = new TransactWriteItemsRequest().withTransactItems(updates).withClientRequestToken("version-" + version);
        database.transactWriteItems(request);
        database.transactWriteItems(request);
        try {
            database.transactWriteItems(request.withClientRequestToken("again-" + version));
            fail("version " + version + " was written twice");
        } catch (TransactionCanceledException cancelled) {
            checkEach("reasons", cancelled.getCancellationReasons().stream().map(it -> it.getCode()).toList(), "ConditionalCheckFailed");
        }
        var gets = keys.stream().map(key -> new TransactGetItem().withGet(new Get().withTableName(TABLE).withKey(key))).toList();
        var read = database.transactGetItems(new TransactGetItemsRequest().withTransactItems(gets)).getResponses();
        checkEach("versions", read.stream().map(it -> it.getItem().get("version")).toList(), next);
    }

    /** Ends the program unless there is the expected value for each order. */
    private static <T> void checkEach(String what, List<T> actual, T expected) {
        if (!actual.equals(Collections.nCopies(ORDERS, expected))) {
            fail("%s: expected %s, answered %s".formatted(what, expected, actual));
        }
    }

    private static void fail(String complaint) {
        System.out.println(complaint);
        System.exit(1);
    }

    /** Makes the table and returns the ARN of its stream. */
    private static String createTable(AmazonDynamoDB database) throws InterruptedException {
        var view = new StreamSpecification().withStreamEnabled(true).withStreamViewType(StreamViewType.NEW_IMAGE);
        var created = database.createTable(new CreateTableRequest()
                .withTableName(TABLE)
                .withAttributeDefinitions(new AttributeDefinition("id", ScalarAttributeType.S))
                .withKeySchema(new KeySchemaElement("id", KeyType.HASH))
                .withBillingMode(BillingMode.PAY_PER_REQUEST)
                .withStreamSpecification(view));
        TableUtils.waitUntilActive(database, TABLE, 30_000, 100);
        return created.getTableDescription().getLatestStreamArn();
    }

    private static synchronized long partitionsRead() {
        return SHARDS_READ.stream().map(shard -> shard.substring(shard.lastIndexOf('-'))).distinct().count();
    }

    private static synchronized boolean isTold(long version) {
        return TOLD.size() == ORDERS && TOLD.values().stream().allMatch(told -> told == version);
    }

    /** Records may come again, but never too late. */
    private static synchronized void take(String shard, RecordAdapter record) {
        var image = record.getInternalObject().getDynamodb().getNewImage();
        String order = image.get("id").getS();
        long version = Long.parseLong(image.get("version").getN());
        long last = TOLD.getOrDefault(order, 0L);
        if (version > last + 1) {
            System.out.printf("%s: version %d came after %d, in %s%n", order, version, last, shard);
            System.exit(1);
        }
        TOLD.put(order, Math.max(version, last));
        SHARDS_READ.add(shard);
    }

    /** Reads one shard. */
    private static final class Processor implements IRecordProcessor {
        private String shard;

        @Override
        public void initialize(InitializationInput input) {
            shard = input.getShardId();
        }

        @Override
        public void processRecords(ProcessRecordsInput input) {
            input.getRecords().forEach(record -> take(shard, (RecordAdapter) record));
            checkpoint(input.getCheckpointer());
        }

        @Override
        public void shutdown(ShutdownInput input) {
            // The shard has ended. Its children are read once that is noted.
            if (input.getShutdownReason() == ShutdownReason.TERMINATE) {
                checkpoint(input.getCheckpointer());
            }
        }

        private static void checkpoint(IRecordProcessorCheckpointer checkpointer) {
            try {
                checkpointer.checkpoint();
            } catch (Exception error) {
                throw new IllegalStateException(error);
            }
        }
    }

    private Scenario() {}
}
