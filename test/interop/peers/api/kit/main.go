// Starts a server and a client agent with Consul's test kit, which runs the `consul` of the PATH
// and chooses its settings by the version. It prints one line for each step that has passed.
package main

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"testing"

	"github.com/hashicorp/consul/api"
	"github.com/hashicorp/consul/sdk/testutil"
	"github.com/hashicorp/consul/sdk/testutil/retry"
)

const management = "5ec2e700-0000-4000-8000-00000000000a"

// The kit needs a real testing.T.
func main() {
	all := func(string, string) (bool, error) { return true, nil }
	testing.Main(all, []testing.InternalTest{{Name: "kit", F: tour}}, nil, nil)
}

func tour(t *testing.T) {
	server := start(t, func(c *testutil.TestServerConfig) {
		c.ACL.Enabled = true
		c.ACL.DefaultPolicy = "deny"
		c.ACL.Tokens.InitialManagement = management
		c.ACL.Tokens.Default = management
	})
	server.WaitForLeader(t)
	server.WaitForVoting(t)
	server.WaitForActiveCARoot(t)
	server.WaitForServiceIntentions(t)
	server.WaitForSerfCheck(t)
	fmt.Println("server is ready")

	client := start(t, func(c *testutil.TestServerConfig) {
		c.Server, c.Bootstrap = false, false
		c.ACL = server.Config.ACL
		c.RetryJoin = []string{server.LANAddr}
	})
	client.WaitForLeader(t)
	client.SetKVString(t, "greeting", "hello")
	fmt.Println("server has", server.GetKVString(t, "greeting"))

	retry.Run(t, func(r *retry.R) {
		if err := dialGRPC(server); err != nil {
			r.Fatal(err)
		}
	})
	fmt.Println("gRPC has a certificate of the mesh")
}

// The kit gives an agent two seconds to open its port, which a busy machine can exceed.
func start(t *testing.T, change testutil.ServerConfigCallback) *testutil.TestServer {
	for attempt := 1; ; attempt++ {
		agent, err := testutil.NewTestServerConfigT(t, func(c *testutil.TestServerConfig) {
			c.Stdout, c.Stderr = os.Stderr, os.Stderr
			change(c)
		})
		if err == nil {
			// Consul too exits with 1 after an interrupt without a leave.
			t.Cleanup(func() { _ = agent.Stop() })
			return agent
		}
		if attempt == 5 {
			t.Fatal(err)
		}
	}
}

func dialGRPC(server *testutil.TestServer) error {
	client, err := api.NewClient(&api.Config{Address: server.HTTPAddr})
	if err != nil {
		return err
	}
	roots, _, err := client.Connect().CARoots(nil)
	if err != nil {
		return err
	}
	trusted := x509.NewCertPool()
	for _, root := range roots.Roots {
		trusted.AppendCertsFromPEM([]byte(root.RootCertPEM))
	}
	name := "server.dc1.peering." + roots.TrustDomain
	config := &tls.Config{RootCAs: trusted, ServerName: name, NextProtos: []string{"h2"}}
	connection, err := tls.Dial("tcp", server.GRPCTLSAddr, config)
	if err != nil {
		return err
	}
	return connection.Close()
}
