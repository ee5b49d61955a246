// Package awskeys finds the credentials for S3 and for Amazon MSK.
package awskeys

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

// The errors of a search: before the first success, and after it.
var (
	ErrMissing    = errors.New("set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, add a profile in ~/.aws, or use an IAM role")
	ErrNotRenewed = errors.New("have expired and have not been renewed yet")
)

// Time limits for fetching role credentials. Outside EC2, requests to the instance metadata
// service usually get no response at all.
const (
	roleTimeout     = 30 * time.Second
	metadataTimeout = 5 * time.Second
)

// credentialChain takes credentials from the environment, a profile or an IAM role. Unlike
// credentials.Chain, it reports why each source failed and never continues anonymously.
// credentials.Credentials serialises all calls.
type credentialChain struct {
	service string
	host    string               // of the endpoint
	current credentials.Provider // nil until credentials were found once
}

// New returns the credentials for an endpoint, which are found at first use. The service is a name for errors.
func New(service, endpoint string) *credentials.Credentials {
	return credentials.New(&credentialChain{service: service, host: strings.ToLower((&url.URL{Host: endpoint}).Hostname())})
}

// Get returns the current keys of c, and renews them if necessary.
func Get(ctx context.Context, c *credentials.Credentials) (credentials.Value, error) {
	return c.GetWithContext(&credentials.CredContext{Context: ctx})
}

// IsExpired implements credentials.Provider.
func (c *credentialChain) IsExpired() bool { return c.current == nil || c.current.IsExpired() }

// Retrieve implements credentials.Provider.
func (c *credentialChain) Retrieve() (credentials.Value, error) {
	return c.RetrieveWithCredContext(&credentials.CredContext{})
}

// RetrieveWithCredContext implements credentials.Provider.
func (c *credentialChain) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	source, v, err := c.search(*cc)
	switch {
	case err == nil:
		c.current = source
		return v, nil
	case c.current != nil:
		return credentials.Value{}, fmt.Errorf("%s credentials %w: %w", c.service, ErrNotRenewed, err)
	}
	return credentials.Value{}, fmt.Errorf("no %s credentials found: %w: %w", c.service, ErrMissing, err)
}

// search tries the sources in order. A source that the operator chose explicitly must work: falling
// back would use another identity.
func (c *credentialChain) search(cc credentials.CredContext) (credentials.Provider, credentials.Value, error) {
	env := &credentials.EnvAWS{}
	v, err := env.RetrieveWithCredContext(&cc)
	if (v.AccessKeyID == "") != (v.SecretAccessKey == "") {
		err = errors.New("only one of AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY is set")
	}
	if err != nil || v.AccessKeyID != "" {
		return env, v, err
	}
	profile := &credentials.FileAWSCredentials{}
	v, profileErr := profile.RetrieveWithCredContext(&cc)
	switch {
	case profileErr == nil && v.AccessKeyID != "":
		return profile, v, nil
	case profileErr != nil && os.Getenv("AWS_PROFILE") != "":
		return nil, v, fmt.Errorf("AWS_PROFILE: %w", profileErr)
	}
	role, v, err := c.role(cc)
	if err != nil && profileErr != nil && !errors.Is(profileErr, fs.ErrNotExist) {
		err = fmt.Errorf("default profile: %w; %w", profileErr, err)
	}
	return role, v, err
}

// role fetches the credentials of a web identity, a container or an EC2 instance.
func (c *credentialChain) role(cc credentials.CredContext) (credentials.Provider, credentials.Value, error) {
	role, source, timeout := &credentials.IAM{}, "IAM role", roleTimeout
	if os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE") == "" && os.Getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI") == "" &&
		os.Getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI") == "" {
		if err := c.checkMetadata(); err != nil {
			return nil, credentials.Value{}, err
		}
		role.Endpoint = strings.TrimSuffix(os.Getenv("AWS_EC2_METADATA_SERVICE_ENDPOINT"), "/")
		source, timeout = "EC2 instance metadata", metadataTimeout
	}
	if cc.Context == nil {
		cc.Context = context.Background()
	}
	ctx, cancel := context.WithTimeout(cc.Context, timeout)
	defer cancel()
	cc.Context = ctx
	v, err := role.RetrieveWithCredContext(&cc)
	if err == nil && v.AccessKeyID == "" {
		err = errors.New("the response has no access key")
	}
	if err != nil {
		return nil, v, fmt.Errorf("%s: %w", source, err)
	}
	return role, v, nil
}

// checkMetadata returns an error if the EC2 instance metadata service must not be used. Another
// provider's server cannot verify an instance's credentials and should not receive its token.
func (c *credentialChain) checkMetadata() error {
	switch strings.ToLower(os.Getenv("AWS_EC2_METADATA_DISABLED")) {
	case "true":
		return errors.New("EC2 instance metadata was not tried because AWS_EC2_METADATA_DISABLED is true")
	case "false":
		return nil
	}
	for _, domain := range []string{".amazonaws.com", ".amazonaws.com.cn", ".amazonaws.eu", ".api.aws"} {
		if strings.HasSuffix(c.host, domain) {
			return nil
		}
	}
	return fmt.Errorf("EC2 instance metadata was not tried because %s is not an AWS endpoint; set AWS_EC2_METADATA_DISABLED=false to try it",
		c.host)
}
