<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.github.parleychat</groupId>
    <artifactId>parley-parent</artifactId>
    <version>${revision}</version>
  </parent>
  <artifactId>parley-mls</artifactId>
  <name>Parley's MLS module, compiled to classes</name>

  <properties>
    <!-- maven.sh sets "none" while the classes are current. -->
    <chicory.phase>generate-sources</chicory.phase>
  </properties>

  <dependencies>
    <dependency>
      <groupId>com.dylibso.chicory</groupId>
      <artifactId>runtime</artifactId>
      <version>${chicory.version}</version>
    </dependency>
  </dependencies>

  <build>
    <resources>
      <resource>
        <directory>../../mls/crate</directory>
        <includes><include>THIRD_PARTY_NOTICES</include></includes>
        <targetPath>META-INF/parley-mls</targetPath>
      </resource>
      <resource><directory>${project.build.directory}/generated-resources/chicory-compiler</directory></resource>
    </resources>
    <plugins>
      <plugin>
        <groupId>com.dylibso.chicory</groupId>
        <artifactId>chicory-compiler-maven-plugin</artifactId>
        <version>${chicory.version}</version>
        <executions>
          <execution>
            <phase>${chicory.phase}</phase>
            <goals><goal>compile</goal></goals>
            <configuration>
              <name>io.github.parleychat.mls.MlsModule</name>
              <wasmFile>${project.basedir}/../../../internal/mls/mls.wasm</wasmFile>
              <!-- The interpreter is over ten times slower. -->
              <interpreterFallback>FAIL</interpreterFallback>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
