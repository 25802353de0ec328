<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <parent>
    <groupId>org.keelfs</groupId>
    <artifactId>keelfs</artifactId>
    <version>0.4.0-SNAPSHOT</version>
  </parent>
  <artifactId>keelfs-it</artifactId>
  <name>Keelfs integration tests and simulator</name>

  <properties>
    <!-- Jazzer would instrument every class loaded after the first fuzzer in the JVM that all tests share; only a
         fuzzing run needs that: JAZZER_FUZZ=1 and -Djazzer.hooks=true. -->
    <jazzer.hooks>false</jazzer.hooks>
  </properties>

  <dependencies>
    <dependency>
      <groupId>org.keelfs</groupId>
      <artifactId>keelfs-common</artifactId>
    </dependency>
    <dependency>
      <groupId>org.keelfs</groupId>
      <artifactId>keelfs-storage-node</artifactId>
    </dependency>
    <dependency>
      <groupId>org.keelfs</groupId>
      <artifactId>keelfs-metadata-server</artifactId>
    </dependency>
    <dependency>
      <groupId>org.keelfs</groupId>
      <artifactId>keelfs-fuse-client</artifactId>
    </dependency>
    <dependency>
      <groupId>org.awaitility</groupId>
      <artifactId>awaitility</artifactId>
    </dependency>
    <dependency>
      <groupId>org.seleniumhq.selenium</groupId>
      <artifactId>selenium-chrome-driver</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>com.tngtech.archunit</groupId>
      <artifactId>archunit</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>com.code-intelligence</groupId>
      <artifactId>jazzer-junit</artifactId>
      <scope>test</scope>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-compiler-plugin</artifactId>
        <executions>
          <execution>
            <id>default-compile</id>
            <configuration>
              <compileSourceRoots>
                <root>${project.build.sourceDirectory}</root>
                <root>${test.fixtures}</root>
              </compileSourceRoots>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-surefire-plugin</artifactId>
        <configuration>
          <systemPropertyVariables>
            <jazzer.hooks>${jazzer.hooks}</jazzer.hooks>
          </systemPropertyVariables>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
