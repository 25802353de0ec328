<configuration>
  <conversionRule conversionWord="printable" class="org.keelfs.process.PrintableMessage"/>
  <!-- One log for every process: standard error, which scripts/up sends to DIR/log/NAME.log. The level is
       KEELFS_LOG_LEVEL, else what scripts/keelfs wants of the command, else INFO. -->
  <appender name="STDERR" class="ch.qos.logback.core.ConsoleAppender">
    <target>System.err</target>
    <encoder>
      <pattern>%d{yyyy-MM-dd'T'HH:mm:ss.SSSXXX} %-5level [%thread] %logger{36} %printable%n</pattern>
    </encoder>
  </appender>
  <!-- The last lines, for `keelfs debug collect`. -->
  <appender name="RECENT" class="org.keelfs.process.RecentLog"/>
  <!-- For the alert about errors. -->
  <appender name="LAST_ERROR" class="org.keelfs.process.LastLogError"/>
  <logger name="io.netty" level="WARN"/>
  <!-- A host without a network card is no fault. -->
  <logger name="io.netty.util.internal.MacAddressUtil" level="ERROR"/>
  <!-- Ratis warns with a stack trace for each message that a dead member misses. -->
  <logger name="org.apache.ratis" level="${KEELFS_RAFT_LOG_LEVEL:-ERROR}"/>
  <root level="${KEELFS_LOG_LEVEL:-${keelfs.log.level:-INFO}}">
    <appender-ref ref="STDERR"/>
    <appender-ref ref="LAST_ERROR"/>
    <appender-ref ref="RECENT"/>
  </root>
</configuration>
