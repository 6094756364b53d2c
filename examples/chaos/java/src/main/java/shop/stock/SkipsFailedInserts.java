package shop.stock;

import com.zaxxer.hikari.HikariDataSource;
import jakarta.persistence.Column;
import jakarta.persistence.Entity;
import jakarta.persistence.Id;
import jakarta.persistence.Table;
import org.hibernate.SessionFactory;
import org.hibernate.cfg.Configuration;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.listener.DefaultErrorHandler;
import org.springframework.util.backoff.FixedBackOff;
import shop.Shop;

/** Stores each order with Hibernate. The default error handler tries ten times without a pause, and then skips the order. */
@SpringBootApplication(proxyBeanMethods = false)
public class SkipsFailedInserts {
    private final SessionFactory database;

    SkipsFailedInserts() {
        var pool = new HikariDataSource();
        pool.setJdbcUrl(System.getenv("SPRING_DATASOURCE_URL"));
        pool.setMaximumPoolSize(2);
        var configuration = new Configuration().addAnnotatedClass(StockMove.class);
        configuration.getProperties().put("jakarta.persistence.nonJtaDataSource", pool);
        database = configuration.buildSessionFactory();
    }

    public static void main(String[] args) {
        SpringApplication.run(SkipsFailedInserts.class, args);
    }

    @KafkaListener(topics = "orders")
    void move(String order) {
        var move = new StockMove();
        move.orderId = Long.parseLong(order.replaceAll("\\D", ""));
        // Advice: let the exception propagate from the listener.
        database.inTransaction(session -> session.merge(move));
    }

    // Advice: Give DefaultErrorHandler a FixedBackOff with UNLIMITED_ATTEMPTS, or it skips a record after ten attempts
    @Bean
    static DefaultErrorHandler errorHandler() {
        var forEver = new FixedBackOff(1000, FixedBackOff.UNLIMITED_ATTEMPTS);
        return Shop.REPAIRED ? new DefaultErrorHandler(forEver) : new DefaultErrorHandler();
    }

    @Entity
    @Table(name = "stock_moves")
    static class StockMove {
        @Id
        @Column(name = "order_id")
        private long orderId;
    }
}
