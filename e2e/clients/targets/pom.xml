<?xml version="1.0" encoding="UTF-8"?>
<!-- Names the broker of Kafka that triggers are tested with; Maven fetches it. -->
<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>stator.e2e.clients</groupId>
  <artifactId>targets</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <dependencies>
    <dependency>
      <groupId>org.apache.kafka</groupId>
      <artifactId>kafka_2.13</artifactId>
      <version>4.4.0</version>
    </dependency>
  </dependencies>
  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-dependency-plugin</artifactId>
        <version>3.8.1</version>
      </plugin>
    </plugins>
  </build>
</project>
