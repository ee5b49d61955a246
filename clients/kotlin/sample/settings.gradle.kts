pluginManagement {
    repositories {
        google()
        mavenCentral()
        gradlePluginPortal()
    }
}

dependencyResolutionManagement {
    repositories {
        google()
        mavenCentral()
        maven(rootDir.resolve("parley-maven"))
    }
}

rootProject.name = "parley-sample"
